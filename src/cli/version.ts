/** The package version. A test checks that it matches package.json and deno.json. */
export const version = "0.1.0";
