package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.InterfaceView;
import java.util.List;

record InterfaceRoutes(ManagedNode node) {

    record InterfacesView(List<String> interfaces) {}

    List<Route> routes() {
        return List.of(
                Route.get("interfaces", "List the configured interfaces and their attachment state")
                        .returnsList(InterfaceView.class, _ -> all()),
                Route.post("interfaces", "Attach the data path to interfaces")
                        .takes(Shape.of(InterfacesView.class))
                        .returnsList(InterfaceView.class, this::attach),
                Route.delete("interfaces/{name}", "Detach the data path from an interface")
                        .pathParameter("name", "the interface's name")
                        .performs(this::detach));
    }

    private List<InterfaceView> all() {
        return node.operations().interfaces().list().stream().map(Views::of).toList();
    }

    private List<InterfaceView> attach(Request request) {
        Fields fields = request.fields();
        List<String> names = fields.texts("interfaces", "write a list of interface names, at least one");
        fields.close();
        node.operations().interfaces().attach(names);
        request.setLogSubject(String.join(", ", names));
        return all();
    }

    private String detach(Request request) {
        String name = request.path("name");
        node.operations().interfaces().detach(List.of(name));
        return "the data path is detached from " + name + " until it is attached again";
    }
}
