# Publishes a v* tag to npm and JSR. Both trust this workflow by its file name: see the one-time setup in
# docs/contributing/releasing.md.
name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - &checkout
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - &node
        uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
          package-manager-cache: false
      - run: node scripts/release.ts check "$GITHUB_REF_NAME"

  test:
    needs: tag
    uses: ./.github/workflows/ci.yml

  npm:
    needs: test
    runs-on: ubuntu-24.04
    permissions: &publishing
      contents: read
      # npm and JSR authenticate the workflow with OIDC instead of a token. It also signs the npm provenance.
      id-token: write
    steps:
      - *checkout
      - *node
      - run: npm ci
      - run: npm publish --tag "$TAG"
        env:
          TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}

  nestjs:
    needs: npm
    if: ${{ !contains(github.ref_name, '-') }}
    runs-on: ubuntu-24.04
    permissions: *publishing
    steps:
      - *checkout
      - *node
      - run: npm ci
      # This package is versioned separately, so its version may already be published.
      - run: test -n "$(npm view "@danube-messaging/nestjs@$(node -p 'require("./package.json").version')" version)" || npm publish
        working-directory: packages/nestjs

  jsr:
    needs: test
    runs-on: ubuntu-24.04
    permissions: *publishing
    steps:
      - *checkout
      - *node
      - run: npm ci
      # `npm ci` has built this package. The root deno.json would publish the sources.
      - run: npx deno publish --config dist/deno/deno.json
