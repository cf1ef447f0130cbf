/** A command option: its `parseArgs` configuration, plus metadata for help, validation and shell completion. */
export interface Option {
  readonly type: "string" | "boolean";
  readonly short?: string;
  readonly multiple?: boolean;
  readonly help: string;
  /** Placeholder for the value in help. Shells complete file names for `FILE`. */
  readonly value?: string;
  /** The allowed values. */
  readonly choices?: readonly string[];
  /** Accepted values or value prefixes, with their help text. Unlike `choices`, these are validated by the command. */
  readonly forms?: Readonly<Record<string, string>>;
  /** Starts a new help section with this heading. */
  readonly heading?: string;
}

export type Options = Readonly<Record<string, Option>>;

type Value<O extends Option> = O extends { type: "boolean" }
  ? boolean
  : O extends { choices: readonly (infer Choice)[] }
    ? Choice
    : string;

/** The parsed values of {@link Options}. */
export type Values<O extends Options> = {
  -readonly [name in keyof O]?: (O[name] extends { multiple: true } ? Value<O[name]>[] : Value<O[name]>) | undefined;
};
