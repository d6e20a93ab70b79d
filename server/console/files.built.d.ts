/** The build makes it: the files of the page, by their names. */
declare const files: Readonly<Record<string, string>>;
export default files;
