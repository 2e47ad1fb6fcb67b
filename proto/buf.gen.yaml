# ts-proto, run locally. DESIGN.md describes the messages that these options give.
version: v2
clean: true
plugins:
  - local: [node, node_modules/ts-proto/protoc-gen-ts_proto]
    out: src/gen
    strategy: all
    opt:
      - env=both
      - esModuleInterop=true
      - importSuffix=.js
      - forceLong=bigint
      - oneof=unions-value
      - enumsAsLiterals=true
      - unrecognizedEnum=false
      - useOptionals=none
      - outputJsonMethods=false
      - outputServices=none
      - exportCommonSymbols=false
      - outputTypeAnnotations=static-only
      - useMapType=true
      - annotateFilesWithVersion=false
