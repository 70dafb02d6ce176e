import SleepingCart from './sleeping-cart.js'

/** The version to which sleeping carts are upgraded. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class NextSleepingCart extends SleepingCart {
  currency = 'EUR'
}
