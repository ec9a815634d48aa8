# Runs parts of `npm run release-check` as parallel jobs, and keeps the record of each pass for the release.
name: Parts

on:
  workflow_call:
    inputs:
      parts:
        description: Either ci or long.
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - id: list
        run: |
          names=$(npm run --silent release-check -- --names "$PARTS")
          echo "names=$names" >>"$GITHUB_OUTPUT"
        env:
          PARTS: ${{ inputs.parts }}

  run:
    name: ${{ matrix.part }}
    needs: list
    runs-on: ubuntu-24.04
    # The part itself ends after 30 minutes. The rest is for its programs.
    timeout-minutes: 65
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.names) }}
    steps:
      # Tests of upgrades run released versions from the history.
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - uses: actions/setup-go@v5
        with: { go-version: '1.26', cache: false }
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: ${{ runner.temp }}/cache/tavola
          key: programs-${{ matrix.part }}-${{ hashFiles('scripts/**/binaries.ts', 'scripts/s3-server.ts', 'scripts/store-emulators.ts', 'scripts/kubernetes/go.*') }}
          restore-keys: programs-${{ matrix.part }}-
      - name: Use the runner's AWS CLI, because Ubuntu has no package of it
        run: |
          sudo ln -s "$(command -v aws)" /usr/bin/aws
          sudo apt-get update && sudo apt-get install -y python3-boto3
      - name: Allow the user namespaces that tests run in
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      # Faults of networks and disks need root. Root in a user namespace cannot enter another user's home folder, so
      # the checkout is copied.
      - name: npm run release-check -- ${{ matrix.part }}
        run: |
          sudo cp -r . /opt/tavola
          sudo mkdir -p "$RUNNER_TEMP/cache/tavola"
          sudo cp -r "$RUNNER_TEMP/cache" /opt/cache
          cd /opt/tavola
          sudo env "PATH=$PATH" CI=true XDG_CACHE_HOME=/opt/cache sh -ec "npm ci; npm run release-check -- $PART"
          sudo cp -r /opt/cache "$RUNNER_TEMP"
          sudo chown -R "$USER" "$RUNNER_TEMP/cache"
        env:
          PART: ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        with:
          name: passed-${{ matrix.part }}
          path: /opt/tavola/scripts/release-check/passes.json
          if-no-files-found: error
          overwrite: true
