using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>Settings of clustering in registers; section <c>Orleans:Clustering</c>, or any other.</summary>
public sealed class CasPaxosClusteringOptions : DirectRegisterOptions
{
    /// <summary>
    /// For clients: the time between two reads of the gateways. Default null: the value in
    /// <see cref="GatewayOptions"/>, which is 5 s unless set; 0.1 s to 1 h.
    /// </summary>
    public TimeSpan? GatewayRefreshPeriod { get; set; }

    /// <summary>
    /// For how long a silo may be silent before it is evicted, and its grains move. Up to the default, a crashed silo
    /// is evicted at once. Probe settings in Orleans' <c>ClusterMembershipOptions</c> override it. Default 15 s; 9 s to
    /// 1 min, or 1 day for development.
    /// </summary>
    public TimeSpan PauseLimit { get; set; } = ProbeSettings.PauseLimitDefault;

    /// <summary>
    /// The zone or region of this silo or client, such as <c>eu-west</c>. A client uses only the gateways of its zone
    /// while one of them answers. Default null: no zone.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>
    /// For silos: true to activate a grain in the <see cref="Zone"/> of its caller, if a silo there can run it. It
    /// narrows the default placement, and not that of an attribute. Also call
    /// <c>UseCasPaxosGrainDirectoryAsDefault</c>. Default false.
    /// </summary>
    public bool PlaceGrainsInCallerZone { get; set; }

    /// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
    internal sealed class Validator(IOptions<ClusterOptions> cluster, IServiceProvider services)
        : IValidateOptions<CasPaxosClusteringOptions>
    {
        /// <summary>The most bytes for a silo's address, port and generation after the cluster's prefix.</summary>
        private const int SiloBytesMax = 100;

        public ValidateOptionsResult Validate(string? name, CasPaxosClusteringOptions options)
        {
            var errors = new ValidateOptionsResultBuilder();
            options.Check(errors, services, needed: services.GetService<INodeSlots>() is null);
            if (options.PauseLimit != ProbeSettings.PauseLimitOfDevelopment)
            {
                errors.Within(
                    options.PauseLimit, ProbeSettings.PauseLimitMin, ProbeSettings.PauseLimitMax, nameof(PauseLimit));
            }

            if (options.GatewayRefreshPeriod is { } period)
            {
                errors.Within(
                    period, TimeSpan.FromSeconds(0.1), TimeSpan.FromHours(1), nameof(GatewayRefreshPeriod));
            }

            var bytes = new MembershipKeys(cluster.Value).AlivePrefix.Length; // It is ASCII.
            if (bytes > RegisterKey.BytesMax - SiloBytesMax)
            {
                errors.AddError(
                    $"and {nameof(ClusterOptions.ClusterId)} are too long together: {bytes} bytes when escaped, of " +
                    $"at most {RegisterKey.BytesMax - SiloBytesMax}.",
                    nameof(ClusterOptions.ServiceId));
            }

            return errors.Build();
        }
    }
}
