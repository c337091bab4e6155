package io.weir.admin.server;

import io.weir.admin.HttpError;
import io.weir.admin.HttpError.Detail;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.Route.Parameter;
import io.weir.model.Spelling;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Rejects query parameters that the route does not declare. Otherwise a misspelled filter would be ignored, and a
 * DELETE request would end all connections instead of the selected ones.
 */
final class KnownParameters {

    private KnownParameters() {}

    /** @throws HttpError if a query parameter is unknown, empty or repeated */
    static void require(Route route, Map<String, List<String>> query) {
        List<String> known = route.parameters().stream()
                .filter(parameter -> parameter.in().equals("query"))
                .map(Parameter::name)
                .toList();
        List<Detail> errors = new ArrayList<>();
        query.forEach((name, values) -> {
            if (!known.contains(name)) {
                errors.add(new Detail("?" + name, "unknown parameter \"" + name + "\"; " + suggestion(name, known)));
            } else if (values.size() > 1) {
                errors.add(new Detail("?" + name, "is given " + values.size() + " times; give it once"));
            } else if (values.getFirst().isBlank()) {
                errors.add(new Detail("?" + name, "is empty; give it a value, or leave it out"));
            }
        });
        if (!errors.isEmpty()) {
            throw HttpError.invalid(errors);
        }
    }

    private static String suggestion(String name, List<String> known) {
        return known.isEmpty()
                ? "this path takes none"
                : "the nearest known one is \"" + Spelling.nearest(name, known) + "\"";
    }
}
