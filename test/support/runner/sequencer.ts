import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Files that would otherwise keep their stage running after the others have finished. */
const longFiles = [
  "test/simulation/random/stored.slow.test.ts",
  "test/simulation/operations/operations.slow.test.ts",
  "test/package/package.test.ts",
  "test/integration/faults/network.test.ts",
  "test/integration/sweep/sweep.test.ts",
];

/** With all their cells, these files are too long for one shard. Every shard runs them, and `shardOf` divides the cells. */
const largeTables = [
  "test/promises/receiving/receiving.slow.test.ts",
  "test/simulation/operations/operations.slow.test.ts",
];

/** Starts the long files first in their stage. Vitest orders files by project name. */
export class LongFilesFirst extends BaseSequencer {
  /** Deals out the runs of each file, because Vitest would give all configurations of a slow file to one shard. */
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index, count } = this.ctx.config.shard ?? { index: 1, count: 1 };
    const keyOf = ({ moduleId, project }: TestSpecification) => `${moduleId} ${project.name}`;
    return files
      .toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
      .filter(
        ({ moduleId }, position) =>
          position % count === index - 1 || largeTables.some((file) => moduleId.endsWith(file)),
      );
  }

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => (longFiles.some((file) => moduleId.endsWith(file)) ? 0 : 1);
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
