name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

# Only root can cut the network of a silo, or give a store a small disk.
jobs:
  slow-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        run: [--slow --shard 1/2, --slow --shard 2/2, --release]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # Package versions and the tests of upgrades need the history.
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - run: sudo --preserve-env env "PATH=$PATH" ./test.sh ${{ matrix.run }}
        env:
          CASPAXOS_CHROMIUM: google-chrome # Ubuntu's Chromium is a snap, and the runner already has Chrome.

  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      campaigns: ${{ steps.list.outputs.campaigns }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: echo "campaigns=$(scripts/campaigns.sh --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  campaign:
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.list.outputs.campaigns) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # Package versions and the tests of upgrades need the history.
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 11.0.x
      - run: sudo --preserve-env env "PATH=$PATH" scripts/campaigns.sh "$CAMPAIGN"
        env:
          CAMPAIGN: ${{ matrix.name }}
