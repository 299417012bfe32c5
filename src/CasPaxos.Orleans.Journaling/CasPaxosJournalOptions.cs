using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>Settings of journal storage. Without databases, it uses the silo's register service.</summary>
public sealed class CasPaxosJournalOptions : DirectRegisterOptions
{
    /// <summary>
    /// A journal is compacted when its entries have this size, and that of its snapshot. Default 64 KiB; 1 or more.
    /// </summary>
    public int CompactionBytes { get; set; } = 64 * 1024;

    /// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
    internal sealed class Validator(IServiceProvider services, IServiceProviderIsService known)
        : IValidateOptions<CasPaxosJournalOptions>
    {
        public ValidateOptionsResult Validate(string? name, CasPaxosJournalOptions options)
        {
            var errors = new ValidateOptionsResultBuilder();
            options.Check(errors, services, needed: false);
            if (!options.HasDatabases && !known.IsService(typeof(IRegisterClient)))
            {
                errors.AddError(
                    $"there are none, and the silo has no register service. {ProviderSections.HowToAddService}",
                    nameof(ConnectionStrings));
            }

            errors.Within(options.CompactionBytes, 1, int.MaxValue, nameof(CompactionBytes));
            return errors.Build();
        }
    }
}
