/** Up to this many searches, the runtime's own is faster than building an automaton. */
const maxSeparateSearches = 64;

/** Returns the patterns that `text` contains, in time linear in the length of both. No pattern may be empty. */
export function findSubstrings(text: string, patterns: readonly string[]): Set<string> {
  if (patterns.length <= maxSeparateSearches) {
    return new Set(patterns.filter((pattern) => text.includes(pattern)));
  }
  return new Set(new Automaton(patterns).search(text));
}

/** The Aho-Corasick automaton. Each state is a prefix of a pattern, and 0 is the empty one. */
class Automaton {
  readonly #parents: Int32Array;
  /** The last code unit of each prefix. */
  readonly #codes: Uint16Array;
  /** The longest proper suffix of each prefix that is a state too. */
  readonly #suffixes: Int32Array;
  /** Most states directly follow their parent. These are the others, by code unit and parent. */
  readonly #branches = new Map<number, Map<number, number>>();
  readonly #ends = new Map<string, number>();
  #size = 1;

  constructor(patterns: readonly string[]) {
    const capacity = patterns.reduce((sum, { length }) => sum + length, 2);
    this.#parents = new Int32Array(capacity).fill(-1);
    this.#codes = new Uint16Array(capacity);
    this.#suffixes = new Int32Array(capacity);
    for (const pattern of patterns) {
      this.#add(pattern);
    }
    this.#linkSuffixes(patterns);
  }

  search(text: string): string[] {
    const isFound = new Uint8Array(this.#size);
    for (let i = 0, state = 0; i < text.length; i++) {
      state = this.#next(state, text.charCodeAt(i));
      for (let suffix = state; !isFound[suffix]; suffix = this.#suffixes[suffix] as number) {
        isFound[suffix] = 1;
      }
    }
    return [...this.#ends].filter(([, end]) => isFound[end]).map(([pattern]) => pattern);
  }

  #add(pattern: string): void {
    let state = 0;
    for (let i = 0; i < pattern.length; i++) {
      const code = pattern.charCodeAt(i);
      state = this.#child(state, code) || this.#addChild(state, code);
    }
    this.#ends.set(pattern, state);
  }

  #addChild(parent: number, code: number): number {
    const child = this.#size++;
    this.#parents[child] = parent;
    this.#codes[child] = code;
    if (child !== parent + 1) {
      this.#branches.set(code, (this.#branches.get(code) ?? new Map()).set(parent, child));
    }
    return child;
  }

  /** Proceeds by length, because each link depends on those of shorter prefixes. */
  #linkSuffixes(patterns: readonly string[]): void {
    let cursors = patterns.map((pattern) => ({ pattern, state: 0 }));
    for (let i = 0; cursors.length > 0; i++) {
      for (const cursor of cursors) {
        const code = cursor.pattern.charCodeAt(i);
        const suffix = i === 0 ? 0 : this.#next(this.#suffixes[cursor.state] as number, code);
        cursor.state = this.#child(cursor.state, code);
        this.#suffixes[cursor.state] = suffix;
      }
      cursors = cursors.filter(({ pattern }) => pattern.length > i + 1);
    }
  }

  #next(from: number, code: number): number {
    for (let state = from; ; state = this.#suffixes[state] as number) {
      const child = this.#child(state, code);
      if (child !== 0 || state === 0) {
        return child;
      }
    }
  }

  /** Returns 0 if there is none. */
  #child(parent: number, code: number): number {
    const isNext = this.#parents[parent + 1] === parent && this.#codes[parent + 1] === code;
    return isNext ? parent + 1 : (this.#branches.get(code)?.get(parent) ?? 0);
  }
}
