import { test } from "vitest";
import { checkJsrPublish, checkNpmPublish } from "../../scripts/checks/publishing.ts";

test("npm accepts the package (npm publish --dry-run)", () => checkNpmPublish());

test("npm accepts a prerelease", () => checkNpmPublish("0.2.0-rc.1"));

test("JSR accepts the package (deno publish --dry-run)", checkJsrPublish);
