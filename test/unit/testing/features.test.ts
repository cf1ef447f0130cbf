import { expect, test } from "vitest";
import { type Feature, hasFeature, type Version } from "../../../src/testing/versions/features.ts";

const versions = ["0.4.0", "0.5.2", "0.6.0", "0.6.2", "0.7.1", "0.7.2", "0.8.0", "0.10.3", "0.11.0", "0.15.1"] as const;

test.each<[Feature, Version[]]>([
  ["reliableOptions", ["0.4.0"]],
  ["inlineSchema", ["0.4.0", "0.5.2"]],
  ["errorTrailer", ["0.4.0", "0.5.2", "0.6.0", "0.6.2", "0.7.1"]],
  ["bareAddress", ["0.4.0", "0.5.2", "0.6.0", "0.6.2", "0.7.1", "0.7.2"]],
  ["layoutCheck", ["0.6.2", "0.7.1", "0.7.2", "0.8.0", "0.10.3", "0.11.0", "0.15.1"]],
  // Versions compare by component, so 0.10 is later than 0.9.
  ["apiKeys", ["0.4.0", "0.5.2", "0.6.0", "0.6.2", "0.7.1", "0.7.2", "0.8.0", "0.10.3"]],
  ["standalone", ["0.15.1"]],
  ["listSubjects", ["0.15.1"]],
])("reports which versions have the %s feature", (feature, expected) => {
  expect(versions.filter((version) => hasFeature(version, feature))).toEqual(expected);
});
