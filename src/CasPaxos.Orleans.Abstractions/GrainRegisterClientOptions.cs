using CasPaxos.Coordination;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>Settings of a client of the register service; section <c>CasPaxos:Client</c>.</summary>
public sealed class GrainRegisterClientOptions
{
    /// <summary>
    /// Longest time for an operation. After it, the outcome is unavailable or unknown. Default 5 s; above 0, at most 10
    /// min.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The most operations of this client in flight at a time. Further operations wait for up to three quarters of
    /// their timeout, and are then answered as unavailable. Default 1,000; 1 or more.
    /// </summary>
    public int OperationsMax { get; set; } = 1_000;

    /// <summary>
    /// Shortest wait for an answer before an operation is sent again, with the same id and by another route. A gateway
    /// that was killed does not report it. The wait is longer if answers take longer, and doubles with each missing
    /// answer from the second on. Default 400 ms; above 0.
    /// </summary>
    public TimeSpan ResendAfter { get; set; } = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// The token that identifies this client to the silos, if they have rules in <c>CasPaxos:Access</c>. It is read for
    /// every call, so it can be replaced while the client runs. Without TLS, others can read it on the network. Default
    /// null: no token.
    /// </summary>
    [Redact]
    public string? Token { get; set; }

    /// <summary>The settings of the <see cref="Coordinator"/> among the services.</summary>
    public CoordinationOptions Coordination { get; set; } = new();
}

/// <summary>Reports every setting that is out of range.</summary>
internal sealed class GrainRegisterClientOptionsValidator : IValidateOptions<GrainRegisterClientOptions>
{
    public ValidateOptionsResult Validate(string? name, GrainRegisterClientOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        if (options.Timeout <= TimeSpan.Zero || options.Timeout > TimeSpan.FromMinutes(10))
        {
            errors.AddError($"{options.Timeout} is outside (0 s, 10 min].", nameof(options.Timeout));
        }

        if (options.OperationsMax < 1)
        {
            errors.AddError($"{options.OperationsMax} is below 1.", nameof(options.OperationsMax));
        }

        if (options.ResendAfter <= TimeSpan.Zero)
        {
            errors.AddError($"{options.ResendAfter} is not above 0 s.", nameof(options.ResendAfter));
        }

        options.Coordination.FindProblems().ForEach(problem => errors.AddError(problem, nameof(options.Coordination)));
        return errors.Build();
    }
}
