name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  quick-suite:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init  # reaps the processes that tests kill
    timeout-minutes: 90
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 500M
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      # A cache cannot be overwritten, so each commit saves its own, and starts from the newest one.
      - uses: actions/cache@v4
        with:
          path: /var/cache/ccache
          key: ccache-debian-12-${{ github.sha }}
          restore-keys: ccache-debian-12-
      - run: ./dev test
