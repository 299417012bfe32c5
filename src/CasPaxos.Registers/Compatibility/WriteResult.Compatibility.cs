namespace CasPaxos.Registers;

public readonly partial record struct WriteResult<T>
{
    /// <summary>Deconstructs without <see cref="Recovered"/>.</summary>
    [Obsolete("Deconstruct Recovered too.", DiagnosticId = "CASPAXOS001")]
    public void Deconstruct(out bool Applied, out Held<T> Current) => (Applied, Current) = (this.Applied, this.Current);
}
