# Runs the contract suite against Danube's official image. CI passes the supported release. The weekly run takes the
# latest one, to find what it breaks before users do.
name: Danube

on:
  schedule:
    - cron: "17 4 * * 2"
  workflow_dispatch:
  workflow_call:
    inputs:
      tag:
        description: The tag of the Danube image.
        type: string
        required: true

permissions:
  contents: read

jobs:
  contract:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      DANUBE_TAG: ${{ inputs.tag || 'latest' }}
      DANUBE_TEST_URL: http://127.0.0.1:6650
      DANUBE_TEST_ADMIN_URL: http://127.0.0.1:6650
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      - run: npm ci
      - name: Start Danube
        run: |
          docker run --detach --name danube --network host --env TOKIO_WORKER_THREADS=1 \
            "ghcr.io/danube-messaging/danube:$DANUBE_TAG" up standalone --data-dir /danube-data --listen 127.0.0.1:6650
          for _ in $(seq 60); do
            node dist/src/cli/main.js namespaces list --broker "$DANUBE_TEST_URL" && exit 0
            sleep 1
          done
          exit 1
      - run: npm run contract
      - if: failure()
        run: docker logs danube
