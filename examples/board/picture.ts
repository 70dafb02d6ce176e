// What the class and the page both know of a picture.
export const COLUMNS = 32
export const CELLS = COLUMNS * 18
export const COLOURS = {
  eraser: '#252c40',
  red: '#ff6b81',
  orange: '#ffa552',
  yellow: '#ffe066',
  green: '#4fd6a0',
  blue: '#58b4ff',
  violet: '#b48cff',
  white: '#f2f4fa',
}
export const SHADES = Object.values(COLOURS)

export function svgOf(cells: readonly number[]) {
  const squares = cells.map(
    (colour, cell) => `<rect x="${cell % COLUMNS}" y="${Math.floor(cell / COLUMNS)}" width="1" height="1" fill="${SHADES[colour]}"/>`,
  )
  const size = `viewBox="0 0 ${COLUMNS} ${CELLS / COLUMNS}" shape-rendering="crispEdges"`
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size}>${squares.join('')}</svg>\n`
}
