/** The wording of a lost link, shared by the log, the tools and the console's page. */

/** `site` dials this one, and knows it under the name `knownAs`. */
export interface LostLink {
  readonly site: string;
  readonly knownAs: string;
}

export function describeLostLink({ knownAs, site }: LostLink): [problem: string, remedy: string] {
  return [
    `site ${site} keeps dialling this cluster as its linked site ${knownAs}, but this cluster has lost that link`,
    `Keep clients away from here. Restart with the original data directories, or run \`cartwheel link remove ${knownAs} --lost\` at ${site} and then \`cartwheel link add\` here.`,
  ];
}
