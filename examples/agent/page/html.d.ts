// The builder gives a class the text of a page that it imports.
declare module '*.html' {
  const text: string
  export default text
}
