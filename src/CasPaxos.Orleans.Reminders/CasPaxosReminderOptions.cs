using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Settings of reminders in registers; section <c>Orleans:Reminders</c>, or any other. Without databases, the reminders
/// use the silo's register service, which must be added.
/// </summary>
public sealed class CasPaxosReminderOptions : DirectRegisterOptions
{
    /// <summary>
    /// The phase of a move from the reminder service that was added to the silo before this one. The phases
    /// <c>Prepare</c> and <c>Move</c> need that service. Default <c>None</c>.
    /// </summary>
    public MovePhase MovePhase { get; set; }

    /// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
    internal sealed class Validator(IServiceProvider services, IServiceProviderIsService known)
        : IValidateOptions<CasPaxosReminderOptions>
    {
        public ValidateOptionsResult Validate(string? name, CasPaxosReminderOptions options)
        {
            var errors = new ValidateOptionsResultBuilder();
            options.Check(errors, services, needed: false);
            if (!options.HasDatabases && !known.IsService(typeof(IRegisterClient)))
            {
                errors.AddError(
                    $"there are none, and the silo has no register service. {ProviderSections.HowToAddService}",
                    nameof(ConnectionStrings));
            }

            if (!Enum.IsDefined(options.MovePhase))
            {
                errors.AddError($"{options.MovePhase} is not None, Prepare, Move or Done.", nameof(MovePhase));
            }

            return errors.Build();
        }
    }
}
