using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reports every invalid setting of a storage, so that an operator sees all of them when the silo starts.
/// </summary>
internal sealed class CasPaxosGrainStorageOptionsValidator(
    IServiceProvider services, IServiceProviderIsService known)
    : IValidateOptions<CasPaxosGrainStorageOptions>
{
    private const int KeyPrefixMax = 64;

    public ValidateOptionsResult Validate(string? name, CasPaxosGrainStorageOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        options.Check(errors, services, needed: false);
        if (!options.HasDatabases && !known.IsService(typeof(IRegisterClient)))
        {
            errors.AddError(
                $"grain storage '{name}' has no registers: add the register service to the silo (AddCasPaxos), or " +
                $"name databases in {nameof(options.ConnectionStrings)}, " +
                $"{nameof(options.ConnectionNames)} or {nameof(options.ServiceKeys)}.",
                nameof(options.ConnectionStrings));
        }

        if (options.KeyPrefix is not { Length: > 0 and <= KeyPrefixMax } prefix
            || prefix.AsSpan().ContainsAnyExceptInRange('!', '~') || prefix.AsSpan().ContainsAny('/', '%'))
        {
            errors.AddError(
                $"'{options.KeyPrefix}' is not 1 to {KeyPrefixMax} printable ASCII characters without '/' and '%'.",
                nameof(options.KeyPrefix));
        }

        errors.AboveZero(options.TombstoneAge, TimeSpan.MaxValue, nameof(options.TombstoneAge));
        errors.Within(options.ValueBytesMax, 1024, 64 * 1024 * 1024, nameof(options.ValueBytesMax));
        errors.Within(options.ProposersMax, 1, int.MaxValue, nameof(options.ProposersMax));
        errors.Within(options.ProposerBytesMax, 1024 * 1024, long.MaxValue, nameof(options.ProposerBytesMax));
        errors.NotBelowZero(options.EraseInterval, nameof(options.EraseInterval));
        if (!Enum.IsDefined(options.Serializer))
        {
            errors.AddError($"{options.Serializer} is neither Default nor Binary.", nameof(options.Serializer));
        }

        foreach (var both in options.BinaryGrainTypes
            .Intersect(options.DefaultGrainTypes, StringComparer.OrdinalIgnoreCase))
        {
            errors.AddError($"'{both}' is in DefaultGrainTypes too. Remove one.", nameof(options.BinaryGrainTypes));
        }

        if (!options.Compress && !options.HasDatabases)
        {
            errors.AddError(
                "has no effect without databases. Set CasPaxos:Compress instead.", nameof(options.Compress));
        }

        var grains = services.GetService<IOptions<GrainTypeOptions>>()?.Value.Classes ?? [];
        foreach (var problem in grains.Select(StateClass.FindProblemOfGrain).OfType<string>())
        {
            errors.AddError(problem);
        }

        CheckMove(name, options, errors);
        ExpiryOptions.Check(options, services, errors);
        return errors.Build();
    }

    private void CheckMove(string? name, CasPaxosGrainStorageOptions options, ValidateOptionsResultBuilder errors)
    {
        if (!Enum.IsDefined(options.MovePhase))
        {
            errors.AddError($"{options.MovePhase} is not None, Prepare, Move or Done.", nameof(options.MovePhase));
        }

        // The proof of a move knows only the default serializer.
        if (options.MovePhase is MovePhase.Prepare or MovePhase.Move
            && (options.Serializer == StateSerializer.Binary || options.BinaryGrainTypes.Count > 0))
        {
            errors.AddError(
                $"cannot be Binary for any grain in phase {options.MovePhase}. Switch when the move is done.",
                nameof(options.Serializer));
        }

        var problem = (options.MovePhase, options.MoveFrom) switch
        {
            (MovePhase.None, { Length: > 0 }) =>
                $"has no effect without a {nameof(options.MovePhase)}. Begin with Prepare, or remove it.",
            (not (MovePhase.Prepare or MovePhase.Move), _) => null,
            (_, null or "") => $"is missing. Phase {options.MovePhase} needs the name of the old grain storage.",
            (_, var source) when source == name =>
                $"'{source}' is this storage itself. Add the old storage under another name, and name that.",
            (_, var source) when !services.GetRequiredService<IServiceProviderIsKeyedService>()
                .IsKeyedService(typeof(IGrainStorage), source) => $"the silo has no grain storage '{source}'.",
            _ => null,
        };
        if (problem is not null)
        {
            errors.AddError(problem, nameof(options.MoveFrom));
        }
    }
}
