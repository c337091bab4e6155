package io.weir.admin.server;

import io.weir.admin.HttpError;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Spelling;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Names the nearest known proxy or target in refusals of unknown ones. */
record KnownNames(Supplier<Snapshot> status) {

    private static final Pattern PROXY = Pattern.compile("^there is no proxy '(.*)'$", Pattern.DOTALL);
    private static final Pattern TARGET = Pattern.compile("^(?:no proxy|proxy '(.*)') has .* (\\S+:(?:\\d+|any))$");

    HttpError hint(HttpError refusal) {
        String message = String.valueOf(refusal.getMessage());
        return switch (refusal.code()) {
            case "unknown-proxy" -> hint(refusal, PROXY.matcher(message), 1, proxies());
            case "unknown-target" -> {
                Matcher target = TARGET.matcher(message);
                yield hint(refusal, target, 2, targets(target.matches() ? target.group(1) : null));
            }
            default -> refusal;
        };
    }

    private List<String> proxies() {
        return status.get().proxies().stream()
                .map(proxy -> proxy.proxy().name())
                .toList();
    }

    /** @param proxy null: of all proxies */
    private List<String> targets(@Nullable String proxy) {
        return status.get().proxies().stream()
                .filter(known -> proxy == null || known.proxy().name().equals(proxy))
                .flatMap(ProxyStatus::endpoints)
                .map(Object::toString)
                .distinct()
                .toList();
    }

    private static HttpError hint(HttpError refusal, Matcher message, int word, List<String> known) {
        return message.matches() && !known.isEmpty()
                ? refusal.with("; the nearest known one is " + Spelling.nearest(message.group(word), known))
                : refusal;
    }
}
