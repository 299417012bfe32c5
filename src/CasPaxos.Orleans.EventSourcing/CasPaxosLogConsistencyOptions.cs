using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace CasPaxos.Orleans;

/// <summary>Settings of event sourcing. Without databases, it uses the silo's register service.</summary>
public sealed class CasPaxosLogConsistencyOptions : DirectRegisterOptions, IStorageProviderSerializerOptions
{
    /// <summary>
    /// The fewest events between two snapshots; large states wait longer. 0 neither writes nor uses any. Default 100.
    /// </summary>
    public int SnapshotEvents { get; set; } = 100;

    /// <summary>
    /// Change it to discard the snapshots, when old events get another effect. Trimmed journals keep theirs. Default 0.
    /// </summary>
    public int SnapshotVersion { get; set; }

    /// <summary>
    /// Trims each journal to about this many of its newest events. Default none, which keeps all; 1 or more.
    /// </summary>
    public int? KeepEvents { get; set; }

    /// <summary>
    /// Trims the events that are older than this, unless <see cref="KeepEvents"/> keeps them. Default none; 1 minute to
    /// 36,500 days.
    /// </summary>
    public TimeSpan? KeepEventsFor { get; set; }

    /// <summary>
    /// The full type names of earlier serializers whose snapshots of trimmed journals
    /// <see cref="GrainStorageSerializer"/> reads without a loss. Default none.
    /// </summary>
    public IList<string> FormerSerializers { get; } = [];

    /// <summary>
    /// What may not hold a trim back, by the names in warning 4900: members that may be lost, such as
    /// <c>Cart.Coupon</c>, and events that need no effect. Default none.
    /// </summary>
    public IList<string> AcceptedChanges { get; } = [];

    /// <summary>
    /// True if a grain without events takes over what a built-in provider has stored in its grain storage. Default
    /// true.
    /// </summary>
    public bool TakeOver { get; set; } = true;

    /// <summary>
    /// Serializes events, and the snapshots of trimmed journals. Default: the silo's serializer for grain states.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
    internal sealed class Validator(IServiceProvider services, IServiceProviderIsService known)
        : IValidateOptions<CasPaxosLogConsistencyOptions>
    {
        public ValidateOptionsResult Validate(string? name, CasPaxosLogConsistencyOptions options)
        {
            var errors = new ValidateOptionsResultBuilder();
            options.Check(errors, services, needed: false);
            if (!options.HasDatabases && !known.IsService(typeof(IRegisterClient)))
            {
                errors.AddError(
                    $"there are none, and the silo has no register service. {ProviderSections.HowToAddService}",
                    nameof(ConnectionStrings));
            }

            errors.Within(options.SnapshotEvents, 0, int.MaxValue, nameof(SnapshotEvents));
            CheckTrimming(options, errors);
            return errors.Build();
        }

        private static void CheckTrimming(CasPaxosLogConsistencyOptions options, ValidateOptionsResultBuilder errors)
        {
            if (options.KeepEvents < 1)
            {
                errors.AddError(
                    $"{options.KeepEvents} is below 1. To keep all events, do not set it.", nameof(KeepEvents));
            }

            if (options.KeepEventsFor is { } age)
            {
                errors.Within(age, TimeSpan.FromMinutes(1), TimeSpan.FromDays(36_500), nameof(KeepEventsFor));
            }

            if (options is { SnapshotEvents: 0 } and not { KeepEvents: null, KeepEventsFor: null })
            {
                errors.AddError(
                    "0 allows no snapshot, but a trim needs one. Set it to 1 or more, or remove " +
                    $"{nameof(KeepEvents)} and {nameof(KeepEventsFor)}.",
                    nameof(SnapshotEvents));
            }

            if (options.FormerSerializers.Any(string.IsNullOrWhiteSpace))
            {
                errors.AddError("a name is empty. Give the full name of each type.", nameof(FormerSerializers));
            }

            if (options.AcceptedChanges.Any(string.IsNullOrWhiteSpace))
            {
                errors.AddError("a name is empty. Copy each name from warning 4900.", nameof(AcceptedChanges));
            }
        }
    }
}
