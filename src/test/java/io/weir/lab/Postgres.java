// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import java.nio.file.Path;

/** A PostgreSQL server on a host. It trusts the user postgres, and asks all others for a password. */
record Postgres(Host host, Path data) {

    private static final String RULES =
            "local all all trust\nhost all,replication postgres all trust\nhost all all all scram-sha-256\n";

    static Postgres primary(Host host) {
        Postgres server = create(host);
        server.run("initdb -N -D " + server.data);
        host.run("printf '" + RULES + "' >" + server.data.resolve("pg_hba.conf"));
        return server.start();
    }

    static Postgres replica(Host host, String primary) {
        Postgres server = create(host);
        server.run("pg_basebackup -N -c fast -R -h " + primary + " -D " + server.data);
        return server.start();
    }

    private static Postgres create(Host host) {
        Path data = host.lab().file("postgres-" + host.role());
        host.run("chmod go+x " + data.getParent() + "; install -d -m 700 -o postgres " + data);
        return new Postgres(host, data);
    }

    private Postgres start() {
        Program server = host.start("sh", "-c", line("postgres -F -h '*' -k '' -D " + data));
        // Stop PostgreSQL with SIGQUIT. SIGTERM would wait for its clients, which cannot disconnect during teardown.
        host.lab().closes(() -> host.run("kill -QUIT " + server.pid()));
        server.await(line -> line.contains("is ready to accept"));
        return this;
    }

    void promote() {
        run("pg_ctl promote -w -D " + data);
    }

    private void run(String command) {
        host.run(line(command));
    }

    /** Returns a shell command that runs a PostgreSQL program as the user postgres. */
    static String line(String command) {
        return "cd /; PATH=$(echo /usr/lib/postgresql/*/bin | tr ' ' :):$PATH exec setpriv --reuid postgres --regid postgres --init-groups "
                + command;
    }
}
