name: Campaigns

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  run:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        command:
          - campaign -- crash
          - campaign -- transactions
          - campaign -- streams
          - campaign -- triggers
          - campaign -- copies
          - campaign -- backups
          - campaign -- bulk
          - campaign -- moving
          - campaign -- markers
          - campaign -- partiql
          - campaign -- fuzz
          - campaign -- faults
          - campaign -- space
          - campaign -- sites
          - campaign -- disasters
          - campaign -- logs
          - campaign -- slow-disk
          - campaign -- upgrade
          - campaign -- trouble
          - campaign -- kcl
          - campaign -- growth
          - campaign -- scale-out
          - campaign -- soak
          - campaign -- backups --s3
          - campaign -- bulk --cluster
          - campaign -- triggers --cluster
          - campaign -- faults --log etcd
          - campaign -- faults --plant all
          - campaign -- disasters --rollbacks
          - campaign -- upgrade --from b98f5b0
          - campaign -- upgrade --from 58eddbf
          - suite -- partitions
          - suite -- oldest-kubernetes
          - suite -- chart
          - suite -- platforms
          - suite -- growing-processes
          - suite -- rehearsal
          - suite -- disasters
          - suite -- regions
          - suite -- image
          - suite -- three-zones
          - suite -- limits
          - suite -- many-tables
          - suite -- ramp
          - simulate -- --seeds 10000 --jobs 4
          - simulate -- --regions --seeds 2000 --jobs 4
    steps:
      # Tests of upgrades run released versions from the history.
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 }
      - uses: ./.github/actions/run
        with:
          command: ${{ matrix.command }}
