name: Campaigns

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  parts:
    uses: ./.github/workflows/parts.yaml
    with: { parts: long }
