// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.HostName;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Keyword;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.CheckOptions;
import io.weir.model.CheckOptions.Payload;
import io.weir.model.CheckOptions.Payload.Form;
import io.weir.model.CheckOptions.Role;
import io.weir.model.CheckOptions.Step;
import io.weir.model.HealthCheck.Type;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Collectors;

/** The configuration keys for what a health check sends and expects. */
final class CheckOptionKeys {

    private static final Kind<Payload> SEND = payload(List.of(Form.HEX), "write a string or {:hex \"0a 0b\"}");
    private static final Kind<Payload> EXPECT =
            payload(List.of(Form.HEX, Form.REGEX), "write a string, {:hex \"0a 0b\"} or {:regex \"^OK\"}");

    private static final String STEPS_HINT = "write a vector of {:send … :expect …}";
    private static final Kind<List<Step>> STEPS =
            Kind.nonEmptyVectorOf(Structure.of(STEPS_HINT, keys -> Optional.of(step(keys))), STEPS_HINT);

    private static final Kind<List<String>> HEADERS = Kind.mapOf(
                    Kind.text("[\\x20-\\x7e]*", "a header's value is one line of ASCII"),
                    "write a map such as {\"Accept\" \"text/plain\"}")
            .as(
                    map -> map.entrySet().stream()
                            .map(header -> header.getKey() + ": " + header.getValue())
                            .toList(),
                    lines -> lines.stream()
                            .map(line -> (line + (line.contains(": ") ? "" : ": ")).split(": ", 2))
                            .collect(Collectors.toMap(parts -> parts[0], parts -> parts[1], (a, b) -> a + ", " + b)));

    private static final Kind<String> METHOD = Kind.text("[A-Z]{1,20}", "write a method such as \"HEAD\"");
    private static final Kind<String> QUERY = Kind.parsed(HostName::parse, "write a DNS name as a string");
    private static final Kind<String> USER =
            Kind.text("[\\x21-\\x7e]{1,63}", "a user is 1 to 63 characters without spaces");

    private CheckOptionKeys() {}

    static CheckOptions read(Keys<CheckOptions> keys, Type type) {
        CheckOptions base = keys.defaults().filter(_ -> !keys.has("type")).orElse(CheckOptions.NONE);
        Step single = step(keys.part(CheckOptionKeys::singleStep));
        Optional<List<Step>> steps = keys.key(
                        "steps", "send/expect sequence, such as `[{:expect \"220\"} {:send \"QUIT\\r\\n\"}]`")
                .maybe(STEPS, "none", options -> Optional.of(options.steps()).filter(all -> all.size() > 1));
        boolean hasSingle = keys.has("send") || keys.has("expect");
        if (hasSingle && keys.has("steps")) {
            keys.refuse("steps", "found :send or :expect too; write them as one of the steps");
        }
        CheckOptions options = new CheckOptions(
                hasSingle ? List.of(withDefaults(single, singleStep(base))) : steps.orElse(base.steps()),
                keys.key("method", "HTTP request method")
                        .maybe(METHOD, "`\"GET\"`", CheckOptions::method)
                        .or(base::method),
                keys.key("headers", "map of HTTP request headers")
                        .maybe(HEADERS, "none", all -> CommonKinds.nonEmpty(all.headers()))
                        .orElse(base.headers()),
                keys.key("query", "name that the DNS server must resolve")
                        .maybe(QUERY, "none", CheckOptions::query)
                        .or(base::query),
                keys.key("user", "MySQL or PostgreSQL user that logs in without a password")
                        .maybe(USER, "none", CheckOptions::user)
                        .or(base::user),
                keys.key("role", "required database role")
                        .maybe(Kind.oneOf(Role.class), "any", CheckOptions::role)
                        .or(base::role),
                keys.key("command", "name of the entry in `:commands` that runs the check")
                        .maybe(CommonKinds.NAME, "none", CheckOptions::command)
                        .or(base::command));
        refuseKeysOfOtherTypes(keys, type, options);
        return options;
    }

    private static Step singleStep(CheckOptions options) {
        return options.steps().size() == 1 ? options.steps().getFirst() : new Step(Optional.empty(), Optional.empty());
    }

    private static Step withDefaults(Step own, Step base) {
        return new Step(own.send().or(base::send), own.expect().or(base::expect));
    }

    private static void refuseKeysOfOtherTypes(Keys<CheckOptions> keys, Type type, CheckOptions options) {
        allowOnlyFor(keys, type, EnumSet.of(Type.TCP, Type.TLS, Type.UDP), "send", "steps");
        allowOnlyFor(keys, type, EnumSet.of(Type.TCP, Type.TLS, Type.UDP, Type.HTTP, Type.HTTPS), "expect");
        allowOnlyFor(keys, type, EnumSet.of(Type.HTTP, Type.HTTPS), "method", "headers");
        allowOnlyFor(keys, type, EnumSet.of(Type.DNS), "query");
        allowOnlyFor(keys, type, EnumSet.of(Type.MYSQL, Type.POSTGRES), "user");
        allowOnlyFor(keys, type, EnumSet.of(Type.MYSQL, Type.POSTGRES, Type.REDIS), "role");
        allowOnlyFor(keys, type, EnumSet.of(Type.COMMAND), "command");
        if ((type == Type.MYSQL || type == Type.POSTGRES)
                && options.role().isPresent()
                && options.user().isEmpty()) {
            keys.refuse("role", "checking the role needs a login: write a :user that needs no password");
        }
    }

    private static void allowOnlyFor(Keys<CheckOptions> keys, Type type, Set<Type> allowedTypes, String... names) {
        for (String name : names) {
            if (keys.has(name) && !allowedTypes.contains(type)) {
                String types = allowedTypes.stream().map(Keyword::nameOf).collect(Collectors.joining(" or :"));
                keys.refuse(
                        name,
                        "a check of :type :" + Keyword.nameOf(type) + " does not use this key: write :type :" + types);
            }
        }
    }

    private static Step step(Keys<Step> keys) {
        return new Step(
                keys.key("send", "data to send: a string or `{:hex \"…\"}`").maybe(SEND, "nothing", Step::send),
                keys.key(
                                "expect",
                                "what the response or HTTP body must contain: a string, `{:hex \"…\"}` or `{:regex \"…\"}`")
                        .maybe(EXPECT, "nothing", Step::expect));
    }

    /**
     * Parses a health check payload: a string, or a map such as {@code {:hex "0a"}}. {@code forms} lists the allowed
     * map keys.
     */
    private static Kind<Payload> payload(List<Form> forms, String hint) {
        Kind<Payload> map = Structure.<Payload>of(hint, keys -> {
            List<Payload> found = new ArrayList<>();
            forms.forEach(form -> keys.key(Keyword.nameOf(form), "")
                    .maybe(
                            text(form, hint),
                            "another form",
                            payload -> Optional.of(payload).filter(_ -> payload.form() == form))
                    .ifPresent(found::add));
            long count = forms.stream().map(Keyword::nameOf).filter(keys::has).count();
            return count == 1 ? found.stream().findFirst() : keys.refuse(hint);
        });
        return Kind.orMap(text(Form.TEXT, hint), map, payload -> payload.form() != Form.TEXT);
    }

    private static Kind<Payload> text(Form form, String hint) {
        Function<String, Payload> parser = text -> {
            try {
                return new Payload(form, text);
            } catch (PatternSyntaxException invalid) {
                throw new IllegalArgumentException("invalid regular expression: " + invalid.getDescription(), invalid);
            }
        };
        return Kind.parsed(parser, Payload::text, hint);
    }
}
