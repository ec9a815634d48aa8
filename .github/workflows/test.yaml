name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # Each part has a machine of its own here, so the conditional suites always run.
  parts:
    uses: ./.github/workflows/parts.yaml
    with: { parts: ci }

  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      TAVOLA_TEST_KUBECONFIG: ${{ github.workspace }}/../kind.yaml
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - uses: mamba-org/setup-micromamba@v2
      - name: Use the runner's AWS CLI, because Ubuntu has no package of it
        run: |
          sudo ln -s "$(command -v aws)" /usr/bin/aws
          sudo apt-get update && sudo apt-get install -y python3-boto3
      - run: kind create cluster --kubeconfig "$TAVOLA_TEST_KUBECONFIG"
      - run: docker build -t tavola:0.9.0 . && kind load docker-image tavola:0.9.0
      - run: npm install && npm run fetch -- kubectl
      - run: npm run ava -- --timeout=20m test/long/kubelet/one-node.test.ts
