/**
 * The client of casbook for payment services. Start with {@link casbook.Client}.
 *
 * <p>A name that ends in {@code Minor} stands for a {@code long} in minor units, such as 250 cents.
 * The same name without that ending stands for a {@code BigDecimal} in major units, such as 2.50.
 * An amount is never rounded. No argument may be null.
 *
 * <p>A later release may add components to the records that describe answers, and constants to the
 * enums. Use the accessors of those records rather than their constructors or record patterns.
 */
package casbook;
