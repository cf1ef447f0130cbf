version: v2
clean: true
inputs:
  - directory: .
plugins:
  - local: protoc-gen-es
    out: gen
    opt:
      - target=ts
      # The generated files run unbuilt on Node, Deno and Bun: .ts specifiers, no enum syntax.
      - import_extension=ts
      - erasable_syntax=true
  - local: [node, scripts/protoc-gen-wire.ts]
    out: gen
    opt:
      - target=ts
