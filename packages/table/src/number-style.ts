/** How a table writes numbers: gives NaN for what is none in that style. */
export type NumberStyle = (text: string) => number

const GROUPED = /^\d{1,3}(?:([ ,'])\d{3})(?:\1\d{3})*(\.\d+)?$/
const GROUPED_BEFORE_COMMA = /^\d{1,3}(?:([ .'])\d{3})(?:\1\d{3})*(,\d+)?$/

/** 1234.5, 1,234.5 or 1 234.5 */
export const decimalPoint: NumberStyle = (text) => Number(GROUPED.test(text) ? text.replaceAll(/[ ,']/g, '') : text || Number.NaN)

/** 1234,5, 1.234,5 or 1 234,5 */
export const decimalComma: NumberStyle = (text) => {
  if (GROUPED_BEFORE_COMMA.test(text)) return Number(text.replaceAll(/[ .']/g, '').replace(',', '.'))
  return /^\d*(,\d*)?(e[+-]?\d+)?$/i.test(text) ? Number(text.replace(',', '.') || Number.NaN) : Number.NaN
}

/**
 * The style in which all of these numbers are written. What can be read in neither says nothing.
 *
 * @returns the style, or the first number that would be another one in the other style, where none tells which it is
 */
export function numberStyleOf(texts: Iterable<string>): NumberStyle | string {
  let ambiguous: string | undefined
  let isComma = false
  for (const text of texts) {
    const point = decimalPoint(text)
    const comma = decimalComma(text)
    if (point === comma || (Number.isNaN(point) && Number.isNaN(comma))) continue
    if (Number.isNaN(comma)) return decimalPoint
    if (Number.isNaN(point)) isComma = true
    else ambiguous ??= text
  }
  return isComma ? decimalComma : (ambiguous ?? decimalPoint)
}
