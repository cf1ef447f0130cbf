import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Files that would otherwise keep their stage running after the others have finished. */
const longFiles = [
  "test/simulation/random/stored.slow.test.ts",
  "test/simulation/operations/operations.slow.test.ts",
  "test/package/package.test.ts",
  "test/integration/faults/generations.test.ts",
  "test/integration/faults/network.test.ts",
  "test/integration/sweep/sweep.test.ts",
];

/** Starts the long files first in their stage. Vitest orders files by project name. */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => (longFiles.some((file) => moduleId.endsWith(file)) ? 0 : 1);
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
