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

    /// <summary>Change it to discard all snapshots, when old events get another effect. Default 0.</summary>
    public int SnapshotVersion { get; set; }

    /// <summary>
    /// True if a grain without events takes over what a built-in provider has stored in its grain storage. Default
    /// true.
    /// </summary>
    public bool TakeOver { get; set; } = true;

    /// <summary>Serializes events. Default: the silo's serializer for grain states.</summary>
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
                    "there are none, and the silo has no register service. Name databases, or call " +
                    "UseCasPaxosCluster or AddCasPaxos.",
                    nameof(ConnectionStrings));
            }

            errors.Within(options.SnapshotEvents, 0, int.MaxValue, nameof(SnapshotEvents));
            return errors.Build();
        }
    }
}
