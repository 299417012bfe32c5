using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Web;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the web console to the host of a silo.</summary>
public static class CasPaxosConsoleExtensions
{
    /// <summary>
    /// Serves the console. Users sign in with a token of the rules in <c>CasPaxos:Access</c>. Without rules, it is
    /// read-only, and serves only this machine in the environment Development. Sign-ins are kept in the memory of this
    /// silo.
    /// </summary>
    /// <param name="routes">The application.</param>
    /// <param name="path">Where the console is; begins with a slash.</param>
    /// <returns>The endpoint, to which the application can add its own authorization.</returns>
    /// <exception cref="InvalidOperationException">The application is no silo with the register service.</exception>
    public static IEndpointConventionBuilder MapCasPaxosConsole(
        this IEndpointRouteBuilder routes, string path = "/console")
    {
        ArgumentNullException.ThrowIfNull(routes);
        ArgumentException.ThrowIfNullOrEmpty(path);
        var (services, root) = (routes.ServiceProvider, new PathString(path.TrimEnd('/')));
        if (!services.GetRequiredService<IServiceProviderIsService>().IsService(typeof(AccessControl)))
        {
            throw new InvalidOperationException(
                "The console needs a silo with the register service. Call AddCasPaxos or UseCasPaxosCluster.");
        }

        // The silo must first validate its options, and start.
        var console = new Lazy<ConsoleEndpoint>(() => new ConsoleEndpoint(services));
        return routes.MapMethods(
            $"{root}/{{{Visit.PageParameter}?}}",
            [HttpMethods.Get, HttpMethods.Post],
            context => console.Value.HandleAsync(context));
    }
}
