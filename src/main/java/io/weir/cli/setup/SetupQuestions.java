package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.config.setup.Setup;
import io.weir.config.setup.SetupException;
import io.weir.config.setup.SetupRequest;
import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.io.PrintWriter;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Asks the user for the values that are missing from the {@code weir setup} command line. If an answer is invalid, it
 * asks again. If a command-line option is invalid, the command fails.
 */
public final class SetupQuestions {

    private static final List<Part> SINGLE_VALUED = List.of(Part.PROTOCOL, Part.PEER, Part.INTERFACE);

    private final CommandServices services;
    private final PrintWriter out;

    private final FixedOptions fixed;
    private final Map<Part, List<String>> options;
    private final Map<Part, List<String>> answers = new EnumMap<>(Part.class);

    /**
     * A prompt of {@code weir setup} and its equivalent command-line option.
     *
     * @param defaults the values to use if the user gives no option and no answer
     */
    private record Question(String option, String text, List<String> defaults) {

        Question(String option, String text, String... defaults) {
            this(option, text, List.of(defaults));
        }

        static Question of(Part part) {
            return switch (part) {
                case VIPS -> new Question("--vip", "Address that clients use (VIP; separate several with spaces)");
                case PORTS -> new Question("--port", "Ports that clients use, as in 443 10000-10100", "80");
                case PROTOCOL -> new Question("--udp", "Protocol, tcp or udp", "tcp");
                case TARGETS -> new Question("--target", "Backends, as in 10.0.0.1:8080 10.0.0.2:8080");
                case PEER -> new Question("--peer", "The other load balancer's own address, or none", "none");
                case GATEWAYS ->
                    new Question("--gateway", "Default gateway of the backends, which will move with the VIP");
                case INTERFACE -> new Question("--interface", "Interface towards the clients");
            };
        }
    }

    private static Optional<String> error(Part part, List<String> values) {
        if (values.size() > 1 && SINGLE_VALUED.contains(part)) {
            return Optional.of("give only one value");
        }
        try {
            switch (part) {
                case VIPS, GATEWAYS -> values.forEach(SetupQuestions::address);
                case PORTS -> values.forEach(PortRange::parse);
                case PROTOCOL -> values.forEach(SetupQuestions::protocol);
                case TARGETS -> values.forEach(SetupQuestions::target);
                case PEER -> values.forEach(SetupQuestions::peer);
                case INTERFACE -> {}
            }
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** The options of {@code weir setup} that can only be given on the command line, not at a prompt. */
    public record FixedOptions(
            String name,
            boolean unicast,
            Mode mode,
            List<String> sources,
            Optional<SetupRequest.Peering> peering,
            SetupRequest.Cloud cloud) {}

    public SetupQuestions(
            CommandServices services, PrintWriter out, FixedOptions fixed, Map<Part, List<String>> options) {
        this.services = services;
        this.out = out;
        this.fixed = fixed;
        this.options = options;
    }

    /**
     * Prompts until the setup is valid. {@code check} must throw if the setup's generated files are invalid.
     *
     * @throws CommandFailure if an option is invalid, or if the input ends
     */
    public Setup setup(Consumer<Setup> check) {
        askForMissingOptions();
        SetupError lastError = null;
        int repeats = 0;
        while (true) {
            if (peer().isPresent()
                    && fixed.peering().isEmpty()
                    && fixed.mode() == Mode.NAT
                    && fixed.cloud().addressHook().isEmpty()
                    && values(Part.GATEWAYS).isEmpty()) {
                ask(Part.GATEWAYS);
            }
            SetupError error;
            try {
                Setup setup = Setup.of(request(), services.network());
                check.accept(setup);
                return setup;
            } catch (SetupException e) {
                error = new SetupError(List.of(String.valueOf(e.getMessage())), e.parts());
            } catch (CommandFailure e) {
                if (e.exitCode() != ExitCode.USAGE) {
                    throw e;
                }
                error = new SetupError(e.problems(), List.of(Part.VIPS, Part.PORTS, Part.TARGETS, Part.PEER));
            }
            List<Part> suspects =
                    error.parts().stream().filter(this::mayCorrect).toList();
            if (suspects.isEmpty()) {
                throw new CommandFailure(ExitCode.USAGE, error.lines());
            }
            // Several answers could have caused this error. Ask one of those questions again. If the same error recurs,
            // try the next question.
            repeats = error.equals(lastError) ? repeats + 1 : 0;
            lastError = error;
            error.lines().forEach(out::println);
            ask(suspects.get(repeats % suspects.size()));
        }
    }

    /** A setup error: the lines of its message, and the questions that the user may have answered incorrectly. */
    private record SetupError(List<String> lines, List<Part> parts) {}

    private void askForMissingOptions() {
        for (Part part : Part.values()) {
            error(part, values(part)).ifPresent(error -> {
                throw CommandFailure.usage(Question.of(part).option() + ": " + error);
            });
        }
        addresses("--source-address", fixed.sources()); // throws if an address is invalid
        if (isUnset(Part.VIPS) || isUnset(Part.TARGETS)) {
            Stream.of(Part.VIPS, Part.PORTS, Part.PROTOCOL, Part.TARGETS, Part.PEER)
                    .filter(this::isUnset)
                    .forEach(this::ask);
        }
    }

    private boolean isUnset(Part part) {
        return options.getOrDefault(part, List.of()).isEmpty();
    }

    /**
     * Whether setup may prompt the user to correct an invalid value. This is allowed if the user typed the value at a
     * prompt, or if the value is an interface that was auto-detected during an interactive run.
     */
    private boolean mayCorrect(Part part) {
        return answers.containsKey(part) || (part == Part.INTERFACE && isUnset(part) && !answers.isEmpty());
    }

    private List<String> values(Part part) {
        return (isUnset(part) ? answers : options)
                .getOrDefault(part, Question.of(part).defaults());
    }

    private void ask(Part part) {
        Question question = Question.of(part);
        List<String> current = values(part);
        String prompt = question.text() + (current.isEmpty() ? "" : " [" + String.join(" ", current) + "]") + ": ";
        while (true) {
            out.flush();
            String answer = services.promptUnlessEof(prompt).orElseThrow(() -> missingInput(question));
            Stream<String> input = Stream.of(answer.split("[\\s,]+")).filter(value -> !value.isEmpty());
            List<String> values = answer.isBlank() ? current : input.toList();
            Optional<String> error = values.isEmpty() && part != Part.INTERFACE
                    ? Optional.of("a value is required; Ctrl-D quits without changes")
                    : error(part, values);
            if (error.isEmpty()) {
                answers.put(part, values);
                return;
            }
            out.println(error.get());
        }
    }

    private CommandFailure missingInput(Question question) {
        String missing = question.defaults().isEmpty() ? question.option() : "--target";
        String hint = missing.equals("--gateway") ? "; with --mode full-nat a pair needs none" : "";
        String reason = answers.isEmpty() ? missing + " is missing" + hint : "the input has ended";
        return CommandFailure.usage("nothing was set up: " + reason);
    }

    private SetupRequest request() {
        if (peer().isEmpty() && !isUnset(Part.GATEWAYS)) {
            String error = "--gateway is only for a pair: add the other load balancer with --peer, or remove --gateway";
            throw new SetupException(error, Part.PEER);
        }
        return new SetupRequest(
                fixed.name(),
                parsed(Part.VIPS, IpAddress::parse),
                parsed(Part.PORTS, port -> PortRange.parse(port).toString()),
                protocol(values(Part.PROTOCOL).getFirst()),
                parsed(Part.TARGETS, SetupQuestions::target),
                values(Part.INTERFACE).stream().findFirst(),
                peer(),
                peer().isPresent() ? parsed(Part.GATEWAYS, IpAddress::parse) : List.of(),
                fixed.unicast(),
                fixed.mode(),
                addresses("--source-address", fixed.sources()),
                fixed.peering(),
                fixed.cloud());
    }

    public static List<IpAddress> addresses(String option, List<String> values) {
        return CommandFailure.parseOption(
                option,
                () -> values.stream().map(SetupQuestions::address).distinct().toList());
    }

    private <T> List<T> parsed(Part part, Function<String, T> parser) {
        return values(part).stream().map(parser).toList();
    }

    private Optional<IpAddress> peer() {
        return peer(values(Part.PEER).getFirst());
    }

    public static Optional<IpAddress> peer(String value) {
        return value.strip().matches("(?i)|none|no|n") ? Optional.empty() : Optional.of(address(value.strip()));
    }

    /** Parses an IP address. Rejects a prefix length (10.0.0.1/24), which users often copy from {@code ip address}. */
    private static IpAddress address(String value) {
        if (value.matches(".+/[0-9]+")) {
            throw new IllegalArgumentException("'" + value + "' has a prefix length: write the address alone, "
                    + IpAddress.parse(value.substring(0, value.lastIndexOf('/'))));
        }
        return IpAddress.parse(value);
    }

    private static Protocol protocol(String value) {
        return switch (value.toLowerCase(Locale.ROOT)) {
            case "tcp" -> Protocol.TCP;
            case "udp" -> Protocol.UDP;
            default -> throw new IllegalArgumentException("'" + value + "' is neither tcp nor udp");
        };
    }

    private static Endpoint target(String text) {
        if (text.matches("\\[[^]]*]")) {
            return Endpoint.withoutPort(text.substring(1, text.length() - 1));
        }
        return text.matches("[0-9.]+|[0-9a-fA-F:]*:[0-9a-fA-F:.]*(%.+)?") && !text.matches("[0-9.]+:[0-9]+")
                ? Endpoint.withoutPort(text)
                : Endpoint.parse(text);
    }
}
