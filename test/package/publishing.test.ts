import { test } from "vitest";
import { jsrAccepts, npmAccepts } from "../../scripts/checks/publishing.ts";

test("npm accepts the package (npm publish --dry-run)", () => npmAccepts());

test("npm accepts a prerelease", () => npmAccepts("0.2.0-rc.1"));

test("JSR accepts the package (deno publish --dry-run)", jsrAccepts);
