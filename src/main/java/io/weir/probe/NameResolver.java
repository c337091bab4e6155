package io.weir.probe;

import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

public interface NameResolver {

    /** Looks up both address families. The future never fails, and completes within seconds. */
    CompletableFuture<Answer> resolve(String host);

    /** Looks up SRV records. The future never fails, and completes within seconds. */
    default CompletableFuture<ServiceAnswer> services(String name) {
        return CompletableFuture.completedFuture(new ServiceAnswer.Failed("this resolver has no SRV records"));
    }

    /** Returns a value that changes whenever /etc/hosts changes. Callers poll it, so it must not block for long. */
    default Object hostsFileVersion() {
        return "";
    }

    /** A lookup result. {@code isComplete} is false if addresses may be missing. */
    record Answer(Result v4, Result v6, boolean isComplete) {

        public Answer(Result v4, Result v6) {
            this(v4, v6, false);
        }

        List<String> refused() {
            return Stream.concat(v4.refused.stream(), v6.refused.stream()).toList();
        }

        public List<IpAddress> addresses() {
            return Stream.concat(v4.addresses.stream(), v6.addresses.stream()).toList();
        }

        /** Explains an answer that has no usable address. */
        String error() {
            if (!refused().isEmpty()) {
                return String.join("; ", refused());
            }
            if (v4.hasFailed || v6.hasFailed) {
                return v4.hasFailed ? v4.error : v6.error;
            }
            return v4.error.equals(v6.error) ? v4.error : "the name has no address";
        }
    }

    static Result of(List<IpAddress> addresses, String error) {
        List<IpAddress> usable = new ArrayList<>();
        List<String> refused = new ArrayList<>();
        for (IpAddress address : new TreeSet<>(addresses)) {
            if (address.isLinkLocal()) {
                refused.add(address + ": a link-local address needs an interface, which DNS cannot provide:"
                        + " write the target as :ip \"" + address + "%INTERFACE\"");
            } else if (address.isUnspecified() || address.isMulticast()) {
                refused.add(address + ": this is not a host address");
            } else {
                usable.add(address);
            }
        }
        return new Result(List.copyOf(usable), List.copyOf(refused), usable.isEmpty() ? error : "", false);
    }

    /**
     * The result of a lookup for one address family.
     *
     * @param refused the addresses that cannot be used as targets, each with the reason
     * @param error why there is no usable address; "" if there is one
     * @param hasFailed whether no DNS server gave an answer
     */
    record Result(List<IpAddress> addresses, List<String> refused, String error, boolean hasFailed) {

        /** An authoritative answer that the name does not exist, or has no address of this family. */
        public static Result notFound(String error) {
            return new Result(List.of(), List.of(), error, false);
        }

        public static Result failed(String error) {
            return new Result(List.of(), List.of(), error, true);
        }
    }

    /** The result of looking up SRV records (RFC 2782). */
    sealed interface ServiceAnswer {

        /** A complete answer. The list is empty if the SRV target is ".", which means that the service is absent. */
        record Found(List<Service> services) implements ServiceAnswer {}

        /** The lookup failed: no DNS server sent a complete answer, or the name has no SRV records. */
        record Failed(String error) implements ServiceAnswer {}

        /**
         * One SRV record.
         *
         * @param host the target's absolute name, in lower case and with the final dot
         * @param addresses the target's usable addresses in the answer's additional section
         */
        record Service(String host, int port, int priority, int weight, List<IpAddress> addresses) {}
    }
}
