package casbook;

import java.util.List;

/**
 * A page of a statement or of a subscription. A subscription has no last page.
 *
 * @param next the cursor of the next page, which is empty after the last one
 */
public record PaymentPage(List<PaymentView> payments, String next) {}
