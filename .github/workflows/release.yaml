name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yaml

  campaigns:
    uses: ./.github/workflows/campaigns.yaml

  release:
    needs: [test, campaigns]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      # Keyless signing identifies this workflow by its OIDC token.
      id-token: write
    env:
      REGISTRY: ${{ vars.RELEASE_REGISTRY }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - name: Check that the tag matches the package version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: Collect the records of the parts, which scripts/release requires
        uses: actions/download-artifact@v4
        with: { pattern: 'passed-*', path: '${{ runner.temp }}/records' }
      - run: npm run release-check -- --merge "$RUNNER_TEMP"/records/*/passes.json
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: azure/setup-helm@v4
      - uses: sigstore/cosign-installer@v4.0.0
      - uses: anchore/sbom-action/download-syft@v0
      - uses: imjasonh/setup-crane@v0.4
      - name: Log in to the registry
        env:
          USERNAME: ${{ secrets.RELEASE_USERNAME }}
          PASSWORD: ${{ secrets.RELEASE_PASSWORD }}
        run: printenv PASSWORD | docker login "${REGISTRY%%/*}" --username "$USERNAME" --password-stdin
      - run: scripts/release "$REGISTRY"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}
