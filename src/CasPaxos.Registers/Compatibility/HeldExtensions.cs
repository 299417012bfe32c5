namespace CasPaxos.Registers;

/// <summary>Lets code that names <see cref="Held{T}"/> update registers.</summary>
/// <remarks>The compiler tries an extension only if no member fits. So it makes no other call ambiguous.</remarks>
[Obsolete("Use RegisterState<T>.", DiagnosticId = "CASPAXOS001")]
public static class HeldExtensions
{
    /// <summary>Calls <see cref="Register{T}.UpdateAsync"/> with a function of the former type.</summary>
    public static async Task<Held<T>> UpdateAsync<T>(
        this Register<T> register, Func<Held<T>, T> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(register);
        ArgumentNullException.ThrowIfNull(update);
        return await register.UpdateAsync((RegisterState<T> state) => update(state), cancellationToken);
    }
}
