// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Feature.ALLOW;
import static io.weir.system.Feature.DENY;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The access list files, one per service. All nodes read the same files.
 *
 * @param blockedClient the client from {@link Address#LISTED_CLIENTS} that the lists deny
 */
record AccessListFiles(Path directory, Address blockedClient) {

    /** Returns the kind of access list in the service's file: {@link Feature#ALLOW} or {@link Feature#DENY}. */
    static Feature listOf(Service service) {
        return service.has(ALLOW) ? ALLOW : DENY;
    }

    /** Returns the prefixes that are always in a service's allow or deny list. */
    static Stream<String> fixedPrefixes(Service service, Feature list) {
        List<Address> members = list == ALLOW
                ? List.of(
                        Address.CLIENTS.getFirst(),
                        Address.ROUTED_CLIENT,
                        Address.router(Address.FRONT),
                        Address.router(Address.BACK))
                : List.of(Address.DENIED_CLIENT);
        return service.families().stream()
                .filter(_ -> service.has(list))
                .flatMap(family -> members.stream()
                        .map(member -> service.visibleAddress(member).network(family)));
    }

    Path file(Service service) {
        return directory.resolve(service.name() + "-" + listOf(service) + ".txt");
    }

    String text(Service service) {
        Address listedClient = service.visibleAddress(listOf(service) == ALLOW ? allowedClient() : blockedClient);
        return Stream.concat(
                        fixedPrefixes(service, listOf(service)),
                        service.families().stream().map(listedClient::text))
                .collect(Collectors.joining("\n", "", "\n"));
    }

    /**
     * Returns a copy in which the two test clients swap roles: the blocked client is admitted, and the admitted client
     * is blocked.
     */
    AccessListFiles swapped() {
        return new AccessListFiles(directory, allowedClient());
    }

    private Address allowedClient() {
        return Address.LISTED_CLIENTS.get(1 - Address.LISTED_CLIENTS.indexOf(blockedClient));
    }
}
