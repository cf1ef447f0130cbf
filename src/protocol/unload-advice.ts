/** Belongs in every message that advises an unload, because a new leader can drop the topics that are unloaded. */
export const unloadCaution: string =
  'do not unload within 45 s after a broker has stopped or started (see "Unloads after an election" in docs/recovery.md)';
