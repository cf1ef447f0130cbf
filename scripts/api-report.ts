// Writes a report of each entry point's public types to api/, so that a change to them shows in the diff.
// With the argument `check`, fails if a report is out of date instead. Needs dist/.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from "@microsoft/api-extractor";

/** The entry points for Workers and browsers export the same names as the main one, which `npm run check` verifies. */
const entryPoints: Readonly<Record<string, string>> = {
  client: "dist/src/entries/main.d.ts",
  admin: "dist/src/entries/admin.d.ts",
  avro: "dist/src/entries/avro.d.ts",
  otel: "dist/src/entries/otel.d.ts",
  protobuf: "dist/src/entries/protobuf.d.ts",
  testing: "dist/src/entries/testing.d.ts",
};

const compilerOptions = {
  module: "nodenext",
  lib: ["es2024", "dom"],
  types: ["node"],
  strict: true,
  skipLibCheck: true,
};
const silent = { default: { logLevel: ExtractorLogLevel.None } };
const isCheck = process.argv[2] === "check";
using scratch = mkdtempDisposableSync(join(tmpdir(), "danube-api-"));

function configOf(name: string, file: string): ExtractorConfig {
  return ExtractorConfig.prepare({
    configObject: {
      projectFolder: resolve(),
      mainEntryPointFilePath: resolve(file),
      compiler: { overrideTsconfig: { compilerOptions, files: [file] } },
      newlineKind: "lf",
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: resolve("api"),
        reportTempFolder: scratch.path,
        // Types that are reachable but not exported count too. For /otel, that would repeat the whole client.
        includeForgottenExports: name !== "otel",
      },
      messages: { extractorMessageReporting: silent, tsdocMessageReporting: silent },
    },
    configObjectFullPath: undefined,
    packageJsonFullPath: resolve("package.json"),
  });
}

const configs = Object.entries(entryPoints).map(([name, file]) => configOf(name, file));
const compilerState = CompilerState.create(configs[0] as ExtractorConfig, {
  additionalEntryPoints: Object.values(entryPoints).map((file) => resolve(file)),
});
for (const config of configs) {
  const { succeeded } = Extractor.invoke(config, { compilerState, localBuild: !isCheck, printApiReportDiff: isCheck });
  if (!succeeded) {
    process.exitCode = 1;
  }
}
if (isCheck && process.exitCode === 1) {
  console.error(
    "Run `npm run api` and commit the reports. If the change breaks users, add an upgrade step to CHANGELOG.md.",
  );
}
