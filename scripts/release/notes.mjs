/**
 * Returns the section of the changelog for a version. Its links lead to the files of that version, wherever it is shown.
 *
 * @param {string} changelog
 * @param {string} version
 * @param {string} homepage
 */
export function releaseNotes(changelog, version, homepage) {
  const section = changelog.split(/^## /m).find((one) => one.startsWith(`${version}\n`))
  return section?.slice(version.length + 1).replaceAll(/\]\((?!\w+:|#)/g, `](${homepage}/blob/v${version}/`)
}
