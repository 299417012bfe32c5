using CasPaxos.Orleans.Wire;

namespace CasPaxos.Orleans.Routing;

/// <summary>
/// The routes that the requests of one call take. The first request goes to the silo that usually serves the register.
/// Each further one goes to another silo, since the earlier ones may be dead or unable to reach a quorum.
/// </summary>
/// <param name="routes">The routes of the client.</param>
/// <param name="hash">The hash of the register; random for a call about all registers.</param>
internal class RegisterRoutes(ServiceRoutes routes, uint hash)
{
    private readonly List<Route> _tried = [];

    /// <summary>Sends a request by the next route.</summary>
    public virtual Task<OutcomeMessage> SendAsync(RequestMessage request, CancellationToken cancellationToken) =>
        Next().SendAsync(request, cancellationToken);

    /// <summary>Returns the route for the next request.</summary>
    public Route Next()
    {
        var route = routes.Choose(hash, _tried);
        _tried.Add(route);
        return route;
    }

    /// <summary>
    /// Lets the next request go to the same silo as the last one, which has answered well. Two silos that serve one
    /// register would outbid each other.
    /// </summary>
    public virtual void Stay() => _tried.RemoveAt(_tried.Count - 1);
}
