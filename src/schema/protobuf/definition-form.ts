/** Whether a Protobuf definition is a descriptor set in base64, rather than the text of a `.proto` file. */
export const isDescriptorSet = (definition: string): boolean => /^[\w+/\s]+=*\s*$/.test(definition);
